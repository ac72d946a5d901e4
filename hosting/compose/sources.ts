/** A compose file as a cause of updates; see summary/sources.ts. */
import { digestValue, type SettingSources } from "../../summary/sources";
import { omit, type ComposeModel } from "./model";

/** Has an entry for each key of a service, such as `db.environment`, and for each volume, network and so on. */
export function readComposeSources(model: ComposeModel): SettingSources {
  const sources: SettingSources = { shown: { "the project's name": model.name }, hidden: {} };
  for (const [name, service] of Object.entries(model.services)) {
    for (const [key, value] of Object.entries(service)) {
      if (key === "image") sources.shown[`${name}.image`] = service.image!;
      else if (value !== null) sources.hidden[`${name}.${key}`] = digestValue(value);
    }
  }
  for (const [section, parts] of Object.entries(omit(model, "name", "services"))) {
    if (section.startsWith("x-")) continue;
    for (const [name, value] of Object.entries(parts ?? {})) {
      sources.hidden[`${section}.${name}`] = digestValue(value);
    }
  }
  return sources;
}
