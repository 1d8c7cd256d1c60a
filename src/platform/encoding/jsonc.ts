// The one module that loads the package `jsonc-parser`. In the built library it contains that package as an ES module
// (scripts/bundle.mjs), because bundlers cannot follow the calls of `require` in the package's main file.
export { printParseErrorCode, visit } from 'jsonc-parser';
