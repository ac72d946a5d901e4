/** A Compose project on both sides of an update. */
import type { ComposeProject } from "../compose/model";
import type { Roles } from "./roles";

export interface Project extends ComposeProject {
  roles: Roles;
  /** See FileContents. */
  variables?: Record<string, string>;
}

/** The project as the last successful update has left it. */
export interface ReleasedProject extends Project {
  /** Image ids of the nodes and the workers, by service. Older states have none for the workers. */
  images: Record<string, string>;
}

export interface ProjectChange {
  /** Absent in the first deployment. */
  previous?: ReleasedProject;
  next: Project;
}
