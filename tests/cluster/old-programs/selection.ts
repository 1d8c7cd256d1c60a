// Selects the tests of a release that use only what its package exports, and points their imports at the package.
//
// The unit of the analysis is a statement, so one private import disqualifies only the tests and helpers that reach it.
// Names are matched without regard to inner scopes. That can leave out a test, but never lets a private name through.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PackageExports } from './exports.ts';
import {
  declaredBy,
  declaresAwaited,
  definesTests,
  identifiersIn,
  statementsOf,
  stringsIn,
  suiteBlockOf,
  walk,
  type Node,
} from './syntax.ts';

/** A string by which a test runs the binary, an example or the library. */
const PACKAGE_PATH = /(^|\/)(dist|examples)(\/|$)|^evenkeel\//;

/** A statement, or one name of an import. */
interface Unit {
  /** What the unit touches by itself. */
  readonly touches?: 'package' | 'private' | undefined;
  /** The other units that it cannot run without. */
  readonly needs: () => readonly Unit[];
}

/** A file, or the block of a `describe`. */
interface Scope {
  readonly outer?: Scope;
  readonly names: Map<string, Unit>;
  /** Hooks and other statements with effects. Everything in the scope needs them. */
  readonly setup: Unit[];
}

/** A range of a file, with the text that takes its place. */
interface Edit {
  readonly node: Node;
  readonly replacement: () => string | undefined;
}

interface Module extends Scope {
  readonly file: string;
  readonly text: string;
  readonly tests: Unit[];
  readonly edits: Edit[];
  /** The file starts something once for all its tests, so a test may rely on the tests before it. */
  readonly sharesState: boolean;
}

const PRIVATE: Unit = { touches: 'private', needs: () => [] };
const PACKAGE: Unit = { touches: 'package', needs: () => [] };

function reaches(unit: Unit, what: Unit['touches']): boolean {
  const seen = new Set([unit]);
  for (const each of seen) {
    if (each.touches === what) return true;
    for (const needed of each.needs()) seen.add(needed);
  }
  return false;
}

const qualifies = (test: Unit): boolean => !reaches(test, 'private') && reaches(test, 'package');

function unitNeeding(find: () => readonly Unit[]): Unit {
  let found: readonly Unit[] | undefined;
  return { needs: () => (found ??= find()) };
}

const lookUp = (scope: Scope | undefined, name: string): Unit | undefined =>
  scope && (scope.names.get(name) ?? lookUp(scope.outer, name));

const isType = ({ importKind, exportKind }: Node): boolean => importKind === 'type' || exportKind === 'type';

export class Selection {
  readonly #release: string;
  readonly #exports: PackageExports;
  readonly #modules = new Map<string, Module>();

  /** @param release the folder of a built release */
  constructor(release: string) {
    this.#release = release;
    this.#exports = new PackageExports(release);
  }

  /** Whether a test file has a test that uses the package, and nothing private. */
  includes(file: string): boolean {
    const { tests, setup } = this.#module(file);
    // A file without a test of its own defines its tests by calling a helper.
    return (tests.length > 0 ? tests : setup).some(qualifies);
  }

  /** Yields each file that the analysis has read, without the statements that do not qualify. Line numbers stay. */
  *rewritten(): Generator<{ file: string; text: string }> {
    for (const { file, text, edits } of this.#modules.values()) {
      let [result, end] = ['', 0];
      for (const { node, replacement } of edits.toSorted((a, b) => a.node.start - b.node.start)) {
        const replaced = node.start < end ? undefined : replacement();
        if (replaced === undefined) continue;
        const lineBreaks = text.slice(node.start, node.end).replaceAll(/[^\n]/g, '');
        result += text.slice(end, node.start) + replaced + lineBreaks;
        end = node.end;
      }
      yield { file, text: result + text.slice(end) };
    }
  }

  #module(file: string): Module {
    const known = this.#modules.get(file);
    if (known !== undefined) return known;
    const text = readFileSync(file, 'utf8');
    const statements = statementsOf(text);
    const sharesState = statements.some(declaresAwaited);
    const module: Module = { file, text, sharesState, names: new Map(), setup: [], tests: [], edits: [] };
    this.#modules.set(file, module);
    for (const statement of statements) {
      if (statement.source || statement.specifiers?.length) this.#addImport(module, statement);
      else this.#addStatement(module, module, statement);
    }
    return module;
  }

  #addStatement(module: Module, scope: Scope, node: Node): void {
    const isInTestFile = module.file.endsWith('.test.ts');
    const block = isInTestFile ? suiteBlockOf(node) : undefined;
    const earlierTests = module.sharesState && definesTests(node) ? [...module.tests] : [];
    const unit = unitNeeding(() => {
      const nodes = [...walk(node, block)];
      return [
        ...scope.setup,
        ...earlierTests,
        ...identifiersIn(nodes).flatMap((name) => lookUp(scope, name) ?? []),
        ...stringsIn(nodes).flatMap((text) => this.#namedBy(module, text)),
      ];
    });
    const names = declaredBy(node);
    let isKept = (): boolean => !reaches(unit, 'private');
    if (names !== undefined) {
      for (const name of names) scope.names.set(name, unit);
    } else if (isInTestFile && definesTests(node)) {
      const before = module.tests.length;
      if (block === undefined) module.tests.push(unit);
      const inner: Scope = { outer: scope, names: new Map(), setup: [unit] };
      for (const statement of block?.body ?? []) this.#addStatement(module, inner, statement);
      const tests = module.tests.slice(before);
      isKept = () => tests.some(qualifies);
    } else {
      scope.setup.push(unit);
    }
    module.edits.push({ node, replacement: () => (isKept() ? undefined : '') });
  }

  /** Adds an import or a list of exports. Each of its names becomes a statement of its own. */
  #addImport(module: Module, node: Node): void {
    const from: string | undefined = node.source?.value;
    if (from !== undefined && !from.startsWith('.')) {
      if (/^evenkeel(\/|$)/.test(from))
        for (const { local } of node.specifiers ?? []) module.names.set(local.name, PACKAGE);
      return;
    }
    const target = from === undefined ? module.file : join(dirname(module.file), from);
    const isSource = this.#exports.isSource(target);
    const keyword = node.type === 'ImportDeclaration' ? 'import' : 'export';
    const specifiers = isType(node) ? [] : (node.specifiers ?? []);
    if (specifiers.length === 0 && !isType(node)) {
      module.setup.push(unitNeeding(() => this.#whole(target)));
      return;
    }
    const lines = specifiers
      .filter((specifier) => !isType(specifier))
      .map(({ type, imported, local, exported }) => {
        const whole = type === 'ImportNamespaceSpecifier' ? '*' : 'default';
        const [name, alias] = exported ? [local.name, exported.name] : [imported?.name ?? whole, local.name];
        const entry = isSource ? this.#exports.specifierOf(target, name) : undefined;
        const unit = unitNeeding(() => {
          if (isSource) return [entry === undefined ? PRIVATE : PACKAGE];
          return name === '*' ? this.#whole(target) : [this.#module(target).names.get(name) ?? PRIVATE];
        });
        if (from !== undefined || name !== alias) module.names.set(alias, unit);
        const clause = name === '*' ? `* as ${alias}` : `{ ${name} as ${alias} }`;
        return { unit, text: `${keyword} ${clause}${from === undefined ? '' : ` from '${entry ?? from}'`};` };
      });
    const replacement = (): string =>
      lines.flatMap(({ unit, text }) => (reaches(unit, 'private') ? [] : text)).join(' ');
    module.edits.push({ node, replacement });
  }

  /** Returns what a string stands for, if it is the path of a module that a test may load or start. */
  #namedBy(module: Module, text: string): readonly Unit[] {
    if (PACKAGE_PATH.test(text)) return [PACKAGE];
    if (!/^[\w./-]+\.(ts|mjs)$/.test(text)) return [];
    const file = [dirname(module.file), this.#release].map((folder) => join(folder, text)).find(existsSync);
    return file === undefined ? [] : this.#whole(file);
  }

  #whole(file: string): readonly Unit[] {
    if (this.#exports.isSource(file)) return [PRIVATE];
    const { names, setup } = this.#module(file);
    return [...names.values(), ...setup];
  }
}
