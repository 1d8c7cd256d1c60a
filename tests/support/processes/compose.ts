import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

const ROOT = join(import.meta.dirname, '../../..');
/** The data directory in a container. */
export const CONTAINER_DATA = '/var/lib/evenkeel';
const CONTAINER_SECRETS = '/etc/evenkeel';

export interface ComposeService {
  readonly profiles?: readonly string[];
  readonly read_only: boolean;
  readonly image: string;
  readonly command: readonly string[];
  readonly restart: string;
  readonly ports: readonly string[];
  readonly volumes: readonly [data: string, keys?: { readonly volume: { readonly subpath: string } }];
  readonly healthcheck: { readonly test: readonly string[] };
}

export interface ComposeFile {
  /** The service that makes the secrets. */
  readonly init: ComposeService;
  /** The nodes. */
  readonly services: Readonly<Record<string, ComposeService>>;
}

/** Returns the services that run without a profile. */
export function readCompose(): ComposeFile {
  const file = parse(readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8'), {
    merge: true,
    maxAliasCount: 1_000,
  }) as ComposeFile;
  const always = Object.entries(file.services).filter(([, { profiles }]) => profiles === undefined);
  const { init, ...services } = Object.fromEntries(always);
  if (init === undefined) throw new Error('no service init');
  return { init, services };
}

/** The ports and directory on this machine that replace those of a container. */
export interface LocalPlace {
  readonly clientPort: number;
  readonly peerPort: number;
  readonly directory: string;
}

/**
 * Returns the command line of each service, with the hosts, ports and volumes of the containers replaced by
 * those of this machine. Throws if a command names an unknown host or port.
 */
export function localCommandLines(
  compose: ComposeFile,
  places: Readonly<Record<string, LocalPlace>>,
  secrets: string,
): Record<string, string[]> {
  const place = (service: string): LocalPlace => {
    const found = places[service];
    if (found === undefined) throw new Error(`no place for ${service}`);
    return found;
  };
  const address = (service: string, port: string): string => {
    const { clientPort, peerPort } = place(service);
    const local = { '7401': clientPort, '7501': peerPort }[port];
    if (local === undefined) throw new Error(`${service}:${port} does not belong to a node`);
    return `127.0.0.1:${local}`;
  };
  return Object.fromEntries(
    Object.entries({ init: compose.init, ...compose.services }).map(([service, { command, volumes }]) => [
      service,
      command.map((argument) =>
        argument
          .replaceAll(CONTAINER_DATA, () => place(service).directory)
          .replaceAll(CONTAINER_SECRETS, join(secrets, volumes[1]?.volume.subpath ?? ''))
          .replaceAll(/([a-z0-9.]+):(\d+)/g, (_all, host: string, port: string) =>
            address(host === '0.0.0.0' ? service : host, port),
          ),
      ),
    ]),
  );
}
