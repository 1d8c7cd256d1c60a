// Lists the fields of the types behind options. Such a type may have no export of its own, but a program still writes its
// fields, or names it as in `ReturnType<BrokerClientOptions['keyLoads']>`.
import { isOurs } from './required.mjs';

/** How many fields deep the walk goes below an option. */
const MOST_DEPTH = 4;
/** These options let the simulator replace or watch parts of a node. Only their own members count, or the whole planner would be public. */
const SHALLOW = /^NodeOptions\.(?:planner|observe)\./;
/** Of the compiler's `SymbolFlags`. */
const CLASS = 1 << 5;

/**
 * Returns a path for each such field, such as `BrokerClientOptions.keyLoads.loaded.tookMs`. A path has no name of a private
 * type, so those may be renamed. The walk stops at an exported type, which has lines of its own.
 * @returns {string[]}
 */
export function pathsBehindOptions(program, file) {
  const checker = program.getTypeChecker();
  const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
  const named = symbols.map((symbol) => [symbol.name, checker.getDeclaredTypeOfSymbol(symbol)]);
  const exported = new Set(named.map(([, type]) => type));
  const isOwn = (symbol) =>
    isOurs(program, symbol) &&
    !(symbol.declarations ?? []).some((each) =>
      program.isSourceFileFromExternalLibrary(each.getSourceFile()),
    );

  /** Returns the object types inside a type: the members of a union, the items of a list, and what a function takes and returns. */
  const objectsIn = (type, seen) => {
    if (seen.has(type) || exported.has(type)) return [];
    seen.add(type);
    const inner = type.isUnion()
      ? type.types
      : [
          ...(type.target === undefined ? [] : checker.getTypeArguments(type)),
          ...type
            .getCallSignatures()
            .flatMap((call) => [
              call.getReturnType(),
              ...call.parameters.map((each) => checker.getTypeOfSymbol(each)),
            ]),
        ];
    const isPlain = !type.isUnion() && ((type.symbol?.flags ?? 0) & CLASS) === 0;
    return [...(isPlain ? [type] : []), ...inner.flatMap((each) => objectsIn(each, seen))];
  };
  const pathsOf = (path, type, depth) =>
    type
      .getProperties()
      .filter(isOwn)
      .flatMap((field) => {
        const own = `${path}.${field.name}`;
        const inner =
          depth === MOST_DEPTH || SHALLOW.test(own)
            ? []
            : objectsIn(checker.getTypeOfSymbol(field), new Set());
        return [...(depth === 0 ? [] : [own]), ...inner.flatMap((each) => pathsOf(own, each, depth + 1))];
      });
  return named.filter(([name]) => name.endsWith('Options')).flatMap(([name, type]) => pathsOf(name, type, 0));
}
