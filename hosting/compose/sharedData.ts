import { isScratch } from "../../lib/engine/scratchVolumes";
import type { ComposeModel, Service, Volume } from "./model";

/**
 * Folders that hold configuration, although most compose files mount them without `:ro`. The exceptions are programs
 * that keep all their data under /etc.
 */
const SETTINGS_FOLDER =
  /(^|\/)(etc(?!\/(pihole|dnsmasq\.d|gitlab|openvpn|wireguard)(\/|$))|docker-entrypoint-initdb\.d)(\/|$)/;

/** Whether a mount holds configuration that the user edits. Only bind mounts do; volumes are filled by programs. */
export const isConfigMount = ({ type, target }: Volume): boolean =>
  type === "bind" && SETTINGS_FOLDER.test(target);

/** Sockets hold no data. */
export const isWritable = ({ read_only, source, target, type }: Volume): boolean =>
  ["bind", "volume"].includes(type) && !read_only && !(source ?? target).endsWith(".sock");

/**
 * The mounts through which several containers of a service would corrupt data, or see different data. For an anonymous
 * volume, `source` is its mount path.
 */
export const listSharedMounts = ({ allVolumes, volumes = [] }: Service) =>
  (allVolumes ?? volumes)
    .filter(isWritable)
    .filter((volume) => (volume.source ? !isConfigMount(volume) : !isScratch(volume.target)))
    .map((volume) => ({ ...volume, source: volume.source ?? volume.target }));

/** The volume names and host paths that a service can write to, except sockets. */
export const listWritable = ({ volumes = [] }: Service, model: Omit<ComposeModel, "services">) =>
  volumes
    .filter(({ source, read_only }) => source && !read_only && !source.endsWith(".sock"))
    .map(({ type, source }) => (type === "volume" ? model.volumes![source!].name : source!));

/** Folders in which databases keep their files. */
const DATABASE_FOLDER =
  /^\/(var\/lib\/(mysql|postgresql|mongodb|neo4j|cassandra|elasticsearch)|data\/db|bitnami\/(mysql|mariadb|postgresql|mongodb))(\/|$)/;

/** The database folder that a service mounts writable, if any. Several containers would corrupt it. */
export const findDatabaseFolder = ({ services }: ComposeModel, name: string): string | undefined =>
  services[name].volumes?.find(
    ({ target, read_only }) => !read_only && DATABASE_FOLDER.test(`${target}/`),
  )?.target;
