// Publishes the files of a release. Each step first looks at what is there, so it can be repeated after a failure: it skips a file
// that is published already, and refuses to replace another file of the same version.
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ARCHITECTURES, type ReleaseFolder } from './files.ts';
import { lookUp, Refused, run } from './tools.ts';

export const TARGETS = {
  npm: publishPackages,
  image: publishImage,
  chart: publishChart,
  notes: publishNotes,
};

/** What an OCI registry says of a name that it lacks. GitHub's says `denied` until a package's first push. */
const NOT_IN_REGISTRY = /manifest unknown|name unknown|not found|denied/i;

/** A registry on this machine, as in a test, has no certificate. */
const isLocal = (name: string): boolean => /^(?:127\.0\.0\.1|localhost)[:/]/.test(name);

function checkDestination({ release }: ReleaseFolder, registry: string): void {
  if (!release.isWhole && !isLocal(registry.replace(/^https?:\/\//, '')))
    throw new Refused(`only a whole release from a tag may go to ${registry}: pack it without naming parts`);
}

/** @param isSame Whether the published file is ours, or `null` if there is none. */
function publishOnce(name: string, isSame: boolean | null, publish: () => void): void {
  if (isSame === false)
    throw new Refused(
      `${name} is published with other contents. Publish the folder of that first try, or release a new version`,
    );
  if (isSame === null) publish();
  console.log(`${name} ${isSame === null ? 'is now' : 'was already'} published`);
}

/** npm passes its own log level on. `--silent` would hide the code of an error, and the default lists every file. */
const ERRORS_ONLY = '--loglevel=error';

function publishPackages(folder: ReleaseFolder): void {
  const { version, files } = folder.release;
  checkDestination(folder, run('npm', ['config', 'get', 'registry']));
  const isWorkflow = process.env['ACTIONS_ID_TOKEN_REQUEST_URL'] !== undefined;
  // Only a workflow can sign a statement of provenance.
  const provenance = isWorkflow ? ['--provenance'] : [];
  const packages = {
    evenkeel: `evenkeel-${version}.tgz`,
    '@evenkeel/client': `evenkeel-client-${version}.tgz`,
  };
  for (const [name, file] of Object.entries(packages)) {
    const path = folder.path(file);
    // Some releases of npm print nothing for a missing version of a known package.
    const found =
      lookUp(
        'npm',
        ['view', `${name}@${version}`, 'dist.integrity', '--prefer-online', ERRORS_ONLY],
        /E404/,
      ) || null;
    publishOnce(`${name}@${version}`, found === null ? null : found === files[file], () => {
      // npm would only say 404.
      if (
        isWorkflow &&
        lookUp('npm', ['view', name, 'name', '--prefer-online', ERRORS_ONLY], /E404/) === null
      )
        throw new Refused(
          `${name} does not exist on npm, and a trusted publisher cannot create it: see "The first release" in docs/internals/releasing.md`,
        );
      run('npm', ['publish', path, '--access', 'public', ERRORS_ONLY, ...provenance]);
    });
  }
}

/** Publishes the image of each architecture under a tag of its own, and then the list of them under the version. */
function publishImage(folder: ReleaseFolder): void {
  const { image, version } = folder.release;
  checkDestination(folder, image);
  const tls = `--tls-verify=${!isLocal(image)}`;
  const parts = ARCHITECTURES.map((architecture) => {
    const name = `${image}:${version}-${architecture}`;
    publishArchive(folder.path(`image-${architecture}.tar`), name);
    return `${image}@${run('skopeo', ['inspect', tls, '--no-tags', '--format={{.Digest}}', `docker://${name}`])}`;
  });
  const name = `${image}:${version}`;
  const found = lookUp('skopeo', ['inspect', '--raw', tls, `docker://${name}`], NOT_IN_REGISTRY);
  const listedIn = (list: string): string[] =>
    ((JSON.parse(list) as { manifests?: { digest: string }[] }).manifests ?? []).map(
      ({ digest }) => `${image}@${digest}`,
    );
  publishOnce(name, found === null ? null : listedIn(found).join() === parts.join(), () => {
    using scratch = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-list-'));
    const manifest = (...args: string[]): string =>
      run('buildah', [
        '--storage-driver=vfs',
        '--root',
        join(scratch.path, 'store'),
        '--runroot',
        join(scratch.path, 'run'),
        'manifest',
        ...args,
      ]);
    manifest('create', 'list');
    for (const part of parts) manifest('add', tls, 'list', `docker://${part}`);
    // Only Docker's format keeps the health check.
    manifest('push', tls, '--format=v2s2', '--all=false', 'list', `docker://${name}`);
  });
}

function publishArchive(path: string, name: string): void {
  const [source, target] = [`docker-archive:${path}`, `docker://${name}`];
  const tls = `tls-verify=${!isLocal(name)}`;
  // The layers are compressed on their way, but the digest of the configuration covers their contents and stays the same.
  const idOf = (manifest: string): string =>
    (JSON.parse(manifest) as { config: { digest: string } }).config.digest;
  const found = lookUp('skopeo', ['inspect', '--raw', `--${tls}`, target], NOT_IN_REGISTRY);
  const isSame = found === null ? null : idOf(found) === idOf(run('skopeo', ['inspect', '--raw', source]));
  publishOnce(name, isSame, () => run('skopeo', ['copy', `--dest-${tls}`, source, target]));
}

function publishChart(folder: ReleaseFolder): void {
  const { charts, version } = folder.release;
  checkDestination(folder, charts);
  const path = folder.path('chart.tgz');
  const flags = isLocal(charts) ? ['--plain-http'] : [];
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-chart-'));
  const pull = [
    'pull',
    `oci://${charts}/evenkeel`,
    '--version',
    version,
    '--destination',
    scratch.path,
    ...flags,
  ];
  const isSame =
    lookUp('helm', pull, NOT_IN_REGISTRY) === null
      ? null
      : readFileSync(join(scratch.path, `evenkeel-${version}.tgz`)).equals(readFileSync(path));
  publishOnce(`${charts}/evenkeel:${version}`, isSame, () =>
    run('helm', ['push', path, `oci://${charts}`, ...flags]),
  );
}

function publishNotes(folder: ReleaseFolder): void {
  const { url, version } = folder.release;
  checkDestination(folder, url);
  const release = [`v${version}`, '--repo', url];
  const notes = ['--title', `evenkeel ${version}`, '--notes-file', folder.path('notes.md')];
  const found = lookUp('gh', ['release', 'view', ...release], /release not found/);
  // Notes may have been corrected by hand since, so existing ones stay.
  publishOnce(`the release v${version}`, found === null ? null : true, () =>
    run('gh', ['release', 'create', ...release, '--verify-tag', ...notes]),
  );
}
