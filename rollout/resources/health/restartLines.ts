/** The lines with which an update says that it starts an existing container. The command `update` picks them for its log. */

export const formatStarted = (name: string, status: string) =>
  `started ${name}, which was ${status}`;

export const formatRestart = (name: string) =>
  `restarts ${name}, because it fails its health check`;

export const isRestartLine = (line: string) => /^(started|restarts) /.test(line);
