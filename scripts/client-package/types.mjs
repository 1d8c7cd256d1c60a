// Collects the declarations of the client. The types of the admin methods are inferred from the server's schemas, and
// would bring the whole server and zod with them. So they are written out as plain types.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CompilerState, ExtractorConfig } from '@microsoft/api-extractor';

/** The client imports only `AdminMethods` from this file. */
const SERVER = join('src', 'wire', 'index.d.ts');
/** The compiler prints these types by their names. */
const ALIASES = "import type { PatchTable, RowOf } from '../../placement/model/fields/field.ts';";
const RELATIVE_IMPORT = /(?<=(?:from |import\()['"])\.[^'"]*(?=\.[jt]s['"])/g;
/** Of the compiler's flags. API Extractor brings its own compiler, and does not export them. */
const NO_TRUNCATION = 1;
const IN_TYPE_ALIAS = 2 ** 23;

export function writeTypes(root, folder, entries) {
  const files = new Set(entries);
  // The loop also visits the files that it adds.
  for (const file of files) {
    const text = file === SERVER ? adminMethods(root) : readFileSync(join(root, 'dist', file), 'utf8');
    for (const path of text.match(RELATIVE_IMPORT) ?? []) files.add(join(dirname(file), `${path}.d.ts`));
    mkdirSync(join(folder, dirname(file)), { recursive: true });
    // With `#private`, a class would not accept an instance from the other package, such as a test cluster's `admin`.
    writeFileSync(join(folder, file), text.replaceAll(/^ *#private;\r?\n/gm, ''));
  }
}

function adminMethods(root) {
  const file = join(root, 'dist', 'src', 'wire', 'rpc', 'registry.d.ts');
  const program = compile(root, file);
  const checker = program.getTypeChecker();
  const alias = checker
    .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
    .find(({ name }) => name === 'AdminMethods');
  const methods = checker
    .getDeclaredTypeOfSymbol(alias)
    .getProperties()
    .map((method) => {
      const text = checker.typeToString(
        checker.getTypeOfSymbol(method),
        undefined,
        NO_TRUNCATION | IN_TYPE_ALIAS,
      );
      return `    readonly '${method.name}': ${text};\n`;
    });
  return `${ALIASES}\nexport type AdminMethods = {\n${methods.join('')}};\n`;
}

function compile(root, file) {
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: true,
    module: 'nodenext',
    types: [],
  };
  const config = ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(root, 'package.json'),
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: file,
      compiler: { overrideTsconfig: { compilerOptions, files: [file] } },
    },
  });
  return CompilerState.create(config).program;
}
