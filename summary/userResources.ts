/** What a summary says about the resources that a user has added to the program. It does not examine their changes. */
import { isMocked, listDeclared } from "../lib/pulumi/internals/runtime";

/** The URNs of the resources that the program has declared so far. It can declare more, as in `apply`. */
export const listDeclaredUrns = (): string[] =>
  isMocked() ? [] : listDeclared().map(({ urn }) => urn);
