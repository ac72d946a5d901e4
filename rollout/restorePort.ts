/** The remedy if a rollback fails because of its port. `appPort` is none, because the earlier version overrides it. */
export const formatRestorePort = (port: number, source: string): string =>
  `restore port ${port} in ${source}, and repeat the command`;
