/** How features find their resources in a site's state. Each feature declares the types of its outputs in one place. */
import type { StackState } from "./stackState";

export type Recorded = Pick<StackState, "resources">;

/**
 * Creates a function that lists the outputs of the resources with one type, such as `Compose` for `lab:index:Compose`.
 * The declared types have to hold for every stored state, so a field that an earlier release lacks is optional.
 */
export const createLookup =
  <OutputsByType>() =>
  <Type extends keyof OutputsByType & string>({ resources }: Recorded, wanted: Type) =>
    resources
      .filter(({ type }) => type === `lab:index:${wanted}`)
      .map(({ outputs = {} }) => outputs as OutputsByType[Type]);

export const hasResource = ({ resources }: Recorded, wanted: string): boolean =>
  resources.some(({ type }) => type === `lab:index:${wanted}`);

/** The outputs of the container with this name; empty if the state lacks it. */
export const findContainer = ({ resources }: Recorded, name: string) =>
  resources.find(({ outputs }) => outputs?.name === name)?.outputs ?? {};
