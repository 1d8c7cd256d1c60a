// Collects the declarations of the client. The types of the admin methods and of a broker's requests are inferred from schemas, and
// would bring the whole server and zod with them. So they are written out as plain types.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CompilerState, ExtractorConfig } from '@microsoft/api-extractor';

/** The client imports only `AdminMethods` from this file. */
const SERVER = join('src', 'wire', 'index.d.ts');
/** The client imports only interfaces from these files. */
const REQUESTS = ['heartbeat', 'requests'].map((name) => join('src', 'protocol', `${name}.d.ts`));
/** The compiler prints these types by their names. */
const ALIASES = "import type { PatchTable, RowOf } from '../../placement/model/fields/field.ts';";
const RELATIVE_IMPORT = /(?<=(?:from |import\()['"])\.[^'"]*(?=\.[jt]s['"])/g;
/** Of the compiler's flags. API Extractor brings its own compiler, and does not export them. */
const NO_TRUNCATION = 1;
const IN_TYPE_ALIAS = 2 ** 23;
const INTERFACE = 2 ** 6;
const OPTIONAL = 2 ** 24;

export function writeTypes(root, folder, entries) {
  const files = new Set(entries);
  // The loop also visits the files that it adds.
  for (const file of files) {
    const text = declarationsOf(root, file);
    for (const path of text.match(RELATIVE_IMPORT) ?? []) files.add(join(dirname(file), `${path}.d.ts`));
    mkdirSync(join(folder, dirname(file)), { recursive: true });
    // With `#private`, a class would not accept an instance from the other package, such as a test cluster's `admin`.
    writeFileSync(join(folder, file), text.replaceAll(/^ *#private;\r?\n/gm, ''));
  }
}

function declarationsOf(root, file) {
  if (file === SERVER) return adminMethods(root);
  const path = join(root, 'dist', file);
  return REQUESTS.includes(file) ? interfacesIn(root, path) : readFileSync(path, 'utf8');
}

function interfacesIn(root, file) {
  const program = compile(root, file);
  const checker = program.getTypeChecker();
  const commentOf = (symbol) => {
    const parts = symbol.getDocumentationComment(checker).map(({ text }) => text);
    return parts.length === 0 ? '' : `/** ${parts.join('')} */\n`;
  };
  const fieldOf = (field) => {
    const type = checker.typeToString(
      checker.getTypeOfSymbol(field),
      undefined,
      NO_TRUNCATION | IN_TYPE_ALIAS,
    );
    const sign = field.flags & OPTIONAL ? '?' : '';
    return `${commentOf(field)}readonly ${field.name}${sign}: ${type.replace(/ \| undefined$/, '')};\n`;
  };
  return checker
    .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
    .filter(({ flags }) => flags & INTERFACE)
    .map((symbol) => {
      const fields = checker.getDeclaredTypeOfSymbol(symbol).getProperties().map(fieldOf);
      return `${commentOf(symbol)}export interface ${symbol.name} {\n${fields.join('')}}\n`;
    })
    .join('');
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
