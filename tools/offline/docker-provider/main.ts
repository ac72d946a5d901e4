/**
 * The fallback for machines that cannot download Pulumi's official Docker provider. It supports a subset of that
 * provider's types and properties, with the same inputs and outputs, and refuses the rest.
 */
import { chooseEndpoint } from "../../../lib/engine/endpoint";
import { IDENTIFY_FALLBACK, readProviderVersion } from "../../../lib/state/dockerProvider";
import { runPlugin, type ServerOptions } from "../../../lib/provider/pluginServer";
import { unsupported } from "../../../lib/provider/resourceType";
import { swarmService } from "../../../swarm/resources/service";
import { container } from "../../../lib/provider/containers/container";
import { image } from "./image";
import { remoteImage } from "../../../lib/provider/containers/remoteImage";
import { network, swarmSecret, serviceConfig, volume } from "./immutable";
import { tag } from "./tag";

/** Refuses provider settings, because the fallback always uses the engine and the logins of Docker's CLI. */
function refuse(_version: string | undefined, _stack: string, settings: { host?: string }) {
  const addressOf = (env: NodeJS.ProcessEnv) => chooseEndpoint(env).address;
  const isSameEngine = () => addressOf({ DOCKER_HOST: settings.host }) === addressOf(process.env);
  const isUnsupported = (name: string) =>
    name !== "version" && !(name === "host" && isSameEngine());
  const names = Object.keys(settings).filter(isUnsupported).join(", ");
  return names === "" ? undefined : unsupported(`${names} in docker.Provider`).message;
}

/** @param reason why it stands in for the official provider, if it does */
export const defineFallbackProvider = (reason?: string): ServerOptions => ({
  version: readProviderVersion(),
  refuse,
  functions: { [IDENTIFY_FALLBACK]: () => ({ reason }) },
  resources: {
    "docker:index/container:Container": container,
    "docker:index/image:Image": image,
    "docker:index/network:Network": network,
    "docker:index/remoteImage:RemoteImage": remoteImage,
    "docker:index/secret:Secret": swarmSecret,
    // The `lab` provider manages services, but an older state can still have this type.
    "docker:index/service:Service": swarmService,
    "docker:index/serviceConfig:ServiceConfig": serviceConfig,
    "docker:index/tag:Tag": tag,
    "docker:index/volume:Volume": volume,
  },
});

if (require.main === module) void runPlugin(defineFallbackProvider());
