// Where a release goes. Every address comes from the repository in which the script runs.
import { attempt, Refused } from './tools.ts';

export interface Repository {
  /** Such as `https://HOST/OWNER/NAME`. */
  readonly url: string;
  /** The name of the image, without a tag. */
  readonly image: string;
  /** The folder of the chart in its OCI registry. */
  readonly charts: string;
  /** The path under which GitHub Pages serves the site. */
  readonly siteBase: string;
}

const REMOTE = /^(?:(?:https?|ssh):\/\/)?(?:[^@/]+@)?([^/:]+)(?::\d+)?[/:]([^/]+\/[^/]+?)(?:\.git)?\/?$/;

/**
 * Reads the variables of GitHub Actions, or else the remote `origin`. `OCI_REGISTRY` and `SITE_BASE` replace the defaults of GitHub.
 * @throws Refused if there is neither
 */
export function findRepository(env: NodeJS.ProcessEnv): Repository {
  const address =
    env['GITHUB_REPOSITORY'] === undefined
      ? attempt('git', ['remote', 'get-url', 'origin']).stdout
      : `${env['GITHUB_SERVER_URL']}/${env['GITHUB_REPOSITORY']}`;
  const [, host, path] = REMOTE.exec(address) ?? [];
  if (host === undefined || path === undefined)
    throw new Refused('the remote origin is not an address such as https://HOST/OWNER/NAME');
  // The names in an OCI registry must be in lower case.
  const image = `${env['OCI_REGISTRY'] ?? 'ghcr.io'}/${path.toLowerCase()}`;
  const siteBase = env['SITE_BASE'] ?? `/${path.split('/')[1]}/`;
  return { url: `https://${host}/${path}`, image, charts: `${image}/charts`, siteBase };
}
