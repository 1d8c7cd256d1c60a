// Lists the fields that a program must write when it builds an object of one of our types, as tests do.
import { line } from './record.ts';

/** Of the compiler's `SymbolFlags`. API Extractor brings its own compiler, and does not export them. */
const SYMBOL = { class: 1 << 5, optional: 1 << 24 };

/** Whether a field is public, and not one that JavaScript itself declares. */
export function isOurs(program, { name, declarations = [] }) {
  return (
    !name.includes('#') &&
    !declarations.some((each) => program.isSourceFileDefaultLibrary(each.getSourceFile()))
  );
}

/** Returns a line for each type that the file exports, and for the types without an export of their own inside them. */
export function requiredLines(program, file) {
  const checker = program.getTypeChecker();
  const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));
  const named = symbols.map((symbol) => [symbol.name, checker.getDeclaredTypeOfSymbol(symbol)]);
  const exported = new Set(named.map(([, type]) => type));
  const innerOf = (field) => {
    const type = checker.getNonNullableType(checker.getTypeOfSymbol(field));
    return checker.isArrayType(type) ? checker.getTypeArguments(type)[0] : type;
  };
  const linesOf = (name, type, isInner) => {
    const fields = type.getProperties().filter((field) => isOurs(program, field));
    const isClass = ((type.symbol?.flags ?? 0) & SYMBOL.class) !== 0;
    if (isClass || fields.length === 0) return [];
    const required = fields.filter(({ flags }) => (flags & SYMBOL.optional) === 0);
    return [
      line(
        name,
        required
          .map((field) => field.name)
          .sort()
          .join(' ') || '-',
      ),
      ...fields.flatMap((field) => {
        const inner = innerOf(field);
        return exported.has(inner) || isInner ? [] : linesOf(`${name}.${field.name}`, inner, true);
      }),
    ];
  };
  return named.flatMap(([name, type]) => linesOf(name, type, false));
}
