// Answers questions about the syntax tree of a test file.
import { parseAst } from 'rolldown/parseAst';

/** A node of an ESTree, with the fields that the analysis reads. Its `type` says which of them it has. */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly value?: unknown;
  readonly computed?: boolean;
  readonly id?: Node;
  readonly init?: Node | null;
  readonly declaration?: Node | null;
  readonly declarations?: readonly Node[];
  readonly expression?: Node;
  readonly callee?: Node;
  readonly object?: Node;
  readonly tag?: Node;
  readonly arguments?: readonly { readonly body?: Block }[];
  readonly source?: { readonly value: string } | null;
  readonly specifiers?: readonly Specifier[];
  readonly importKind?: string;
  readonly exportKind?: string;
}

interface Block extends Node {
  readonly body: readonly Node[];
}

/** One name of an import or of a list of exports. */
interface Specifier extends Node {
  readonly local: { readonly name: string };
  readonly imported?: { readonly name: string };
  readonly exported?: { readonly name: string };
}

export const statementsOf = (text: string): Node[] => parseAst(text, { lang: 'ts' }).body as Node[];

/** Yields a node and the nodes below it that run. Types, the names of properties and `skipped` are left out. */
export function* walk(node: Node, skipped?: Node): Generator<Node> {
  if (node === skipped || (node.type.startsWith('TS') && !node.type.endsWith('Expression'))) return;
  yield node;
  for (const [key, value] of Object.entries(node)) {
    if ((key === 'key' || key === 'property') && !node.computed) continue;
    for (const child of [value].flat()) if (typeof child?.type === 'string') yield* walk(child, skipped);
  }
}

export const identifiersIn = (nodes: Iterable<Node>): string[] =>
  [...nodes].filter(({ type }) => type === 'Identifier').map(({ name }) => name!);

/** Returns the strings in these nodes, and the fixed parts of their templates. */
export const stringsIn = (nodes: Iterable<Node>): string[] =>
  [...nodes]
    .map(({ type, value }) => (type === 'TemplateElement' ? (value as { raw: string }).raw : value))
    .filter((value) => typeof value === 'string');

/** Returns the names that a statement declares, or `undefined` if it is not a declaration. */
export function declaredBy(statement: Node): string[] | undefined {
  const node: Node = statement.declaration ?? statement;
  if (statement.type === 'ExportDefaultDeclaration') return ['default'];
  if (node.type === 'VariableDeclaration')
    return node.declarations!.flatMap(({ id }) => identifiersIn(walk(id!)));
  if (node.type.startsWith('TS')) return [];
  return node.type.endsWith('Declaration') ? [node.id!.name!] : undefined;
}

/** Whether a statement has the form `const x = await …`. */
export const declaresAwaited = ({ declarations = [] }: Node): boolean =>
  declarations.some(({ init }) => init?.type === 'AwaitExpression');

/** Returns `it` for `it.each(rows)(title, body)`. */
function calledName(node: Node): string | undefined {
  const inner: Node | undefined = node.callee ?? node.object ?? node.tag;
  return inner === undefined ? node.name : calledName(inner);
}

export const definesTests = (statement: Node): boolean =>
  [...walk(statement)].some(
    (node) => node.type === 'CallExpression' && /^(it|test|describe)$/.test(calledName(node) ?? ''),
  );

/** Returns the block of a `describe` statement. A block whose tests all come from helpers counts as one test instead. */
export function suiteBlockOf({ expression }: Node): Block | undefined {
  if (expression?.type !== 'CallExpression' || calledName(expression) !== 'describe') return undefined;
  const block = expression.arguments!.find(({ body }) => body?.type === 'BlockStatement')?.body;
  return block && definesTests(block) ? block : undefined;
}
