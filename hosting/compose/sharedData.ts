import type { ComposeModel, Service, Volume } from "./model";

/** Programs read their settings there. Most compose files mount them without `:ro`. A few programs have all their data there. */
const SETTINGS_FOLDER =
  /(^|\/)(etc(?!\/(pihole|dnsmasq\.d|gitlab|openvpn|wireguard)(\/|$))|docker-entrypoint-initdb\.d)(\/|$)/;

/** Whether a folder or file of the host has settings, which a person writes. Programs fill the volumes of Docker. */
export const hasSettings = ({ type, target }: Volume): boolean =>
  type === "bind" && SETTINGS_FOLDER.test(target);

/** Whether a container can do without what it wrote to a path before, such as a cache. */
export const isScratch = (path: string): boolean =>
  /^\/(run|var\/(log|run))(\/|$)|(^|\/)(\.?cache|te?mp|node_modules)(\/|$)/.test(path);

/**
 * The mounts through which several containers of a service would damage data, or see different data. Sockets contain none. A
 * volume without a name has its path as its source.
 */
export const listShared = ({ allVolumes, volumes = [] }: Service) =>
  (allVolumes ?? volumes).flatMap((volume) => {
    const { read_only, source = volume.target, target, type } = volume;
    const isData = volume.source ? !hasSettings(volume) : !isScratch(target);
    const isShared = ["bind", "volume"].includes(type) && !source.endsWith(".sock");
    return isData && isShared && !read_only ? [{ ...volume, source }] : [];
  });

/** Names of volumes and paths of the host. Sockets contain no data. */
export const listWritable = ({ volumes = [] }: Service, model: Omit<ComposeModel, "services">) =>
  volumes
    .filter(({ source, read_only }) => source && !read_only && !source.endsWith(".sock"))
    .map(({ type, source }) => (type === "volume" ? model.volumes![source!].name : source!));
