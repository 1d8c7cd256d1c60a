/**
 * Which room may import which. A room is a folder of `src/` (or `raft`, `placement`), or a file that stands alone; it
 * imports its own files and the rooms named beside it. `npm run lint` checks every source file.
 */
export const MAY_IMPORT: Readonly<Record<string, string>> = {
  raft: '',
  placement: '',
  errors: '',
  version: 'placement',
  platform: 'errors raft',
  state: 'errors platform placement version',
  watch: 'placement state',
  views: 'platform state raft placement',
  protocol: 'errors platform placement',
  log: 'errors platform raft',
  command: 'errors platform placement state version',
  upgrade: 'errors platform raft placement state log command',
  apply: 'errors raft placement state command upgrade version',
  'cluster-file': 'errors platform placement state command',
  kafka: 'errors platform placement command',
  client: 'errors platform raft placement protocol version',
  broker: 'errors platform raft placement protocol client upgrade',
  sidecar: 'errors platform client',
  node: 'errors platform raft placement protocol state watch command version',
  access: 'errors platform raft placement protocol state command node',
  control: 'errors platform raft placement protocol state watch command node',
  health: 'errors platform placement protocol state command node access views version',
  wire: 'errors platform raft placement protocol state watch command node access views health cluster-file upgrade version',
  backup: 'errors platform raft state apply log node upgrade version',
  metrics: 'platform raft state command node access views health control placement wire version',
  cli: 'errors backup platform raft placement protocol state watch command apply log node access control views health cluster-file kafka wire client broker sidecar upgrade version',
  console: 'errors platform placement protocol views cluster-file',
  testing: 'errors platform client config server',
  sim: 'errors backup platform raft placement protocol state command node cluster-file wire log control client broker config server views',
};

/**
 * Which room may also name the types of which: `import type` only, which leaves nothing in the built file. The admin client
 * takes the types of its methods from the registry that serves them.
 */
export const MAY_IMPORT_TYPES: Readonly<Record<string, string>> = { client: 'wire' };

/** The composition root joins the rooms and may import any. */
const ROOT = ['main', 'program', 'serve', 'server', 'config', 'shared-settings', 'index'];

/** The rooms in layers, the top one first: each room imports only from layers below its own. */
export function layers(): string[][] {
  const importsOf = (room: string): string[] => (MAY_IMPORT[room] ?? '').split(' ').filter(Boolean);
  const importsRoot = (room: string): boolean => importsOf(room).some((name) => ROOT.includes(name));
  const heightOf = (room: string): number =>
    ROOT.includes(room) ? rootHeight : 1 + Math.max(-1, ...importsOf(room).map(heightOf));
  const rooms = Object.keys(MAY_IMPORT);
  const rootHeight = 1 + Math.max(...rooms.filter((room) => !importsRoot(room)).map(heightOf));
  const found: string[][] = [];
  for (const room of [...rooms, ...ROOT].sort()) (found[heightOf(room)] ??= []).push(room);
  return found.reverse();
}

/** These run wherever JavaScript does: they import no package, and nothing of Node's. */
const PACKAGE_FREE = ['raft', 'placement', 'watch', 'apply'];

/** A room's public face is its `index.ts`. In these each file is its own, so that a program carries only what it uses. */
const WITHOUT_FACE = [
  'src/platform/',
  'src/upgrade/',
  'src/views/',
  'placement/model/',
  ...['deploy', 'failed-keys', 'services', 'times'].map((name) => `placement/service/${name}.ts`),
];

/** `placement/index.ts` is the package's public API, so its folders have faces of their own for the rest of us. So has the client's kit. */
const FACE = /^(raft|sim|src\/[^/]+|src\/client\/kit|placement(\/[^/]+)?)\/index\.ts$/;

/**
 * Files that may be imported past their room's face, so that a short command does not load the whole room, and a client
 * does not load zod.
 */
const LIGHT = [
  'src/client/admin/admin-client.ts',
  'src/client/admin/admin-watch.ts',
  'src/client/connecting/connection-options.ts',
  'src/client/connecting/profiles.ts',
  'src/client/connecting/settings.ts',
  'src/protocol/admin.ts',
  'src/protocol/fields.ts',
  'src/protocol/link-text.ts',
  'src/protocol/nodes.ts',
  'src/protocol/requests.ts',
  'src/command/names.ts',
];

const IMPORT =
  /^\s*(?:import|export|\})[^'"]*?\bfrom\s*'([^']+)'|\bimport\(\s*'([^']+)'\s*\)|^\s*import\s+'([^']+)'/gm;

/** `src/wire/rpc/json.ts` is in the room `wire`, `src/errors.ts` in `errors`, `raft/core/core.ts` in `raft`. */
function roomOf(path: string): string {
  const [top = '', name = ''] = path.split('/');
  return top === 'src' ? name.replace(/\.ts$/, '') : top;
}

function resolve(from: string, specifier: string): string {
  const parts = from.split('/').slice(0, -1);
  for (const part of specifier.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.') parts.push(part);
  }
  return parts.join('/');
}

function mayImport(room: string, other: string, isType: boolean): boolean {
  if (ROOT.includes(room)) return true;
  const allowed = `${MAY_IMPORT[room] ?? ''} ${isType ? (MAY_IMPORT_TYPES[room] ?? '') : ''}`;
  return allowed.split(' ').includes(other);
}

/**
 * A test cluster is a second face of the SDK, and stops a worker in ways that the public one does not offer. The simulator
 * replaces the file system of `manageCopies`, which programs cannot do.
 */
const INSIDERS: Readonly<Record<string, string>> = { testing: 'client', sim: 'client' };

function problemOf(path: string, specifier: string, isType: boolean): string | null {
  const room = roomOf(path);
  if (!specifier.startsWith('.')) {
    return PACKAGE_FREE.includes(room) ? `${room} imports no package and nothing of Node's` : null;
  }
  const target = resolve(path, specifier);
  const other = roomOf(target);
  // The console is a program of its own, and may name any type.
  if (other === room || (room === 'console' && isType)) return null;
  if (!mayImport(room, other, isType)) {
    return `${room} may not import ${other}: data flows one way (ARCHITECTURE.md)`;
  }
  const isFile = target === `src/${other}.ts`;
  const isFace =
    isFile ||
    INSIDERS[room] === other ||
    WITHOUT_FACE.some((folder) => target.startsWith(folder)) ||
    FACE.test(target);
  return isFace || LIGHT.includes(target) ? null : `import ${other} by its index.ts, its public face`;
}

/** What is wrong with the imports of one source file: a line each, empty where nothing is. */
export function importProblems(path: string, text: string): string[] {
  return [...text.matchAll(IMPORT)].flatMap((match) => {
    const specifier = match[1] ?? match[2] ?? match[3] ?? '';
    const problem = problemOf(path, specifier, /^\s*(?:import|export) type\b/.test(match[0]));
    const line = text.slice(0, match.index).split('\n').length;
    return problem === null ? [] : [`${path}:${line}: '${specifier}': ${problem}`];
  });
}
