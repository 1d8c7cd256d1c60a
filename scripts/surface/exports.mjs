// Lists what the built package exports, with the types that API Extractor reads from its .d.ts files.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';
import { ApiItemContainerMixin, ApiModel } from '@microsoft/api-extractor-model';
import { pathsBehindOptions } from './behind-options.mjs';
import { line, nameOf } from './record.ts';
import { isOurs, requiredLines } from './required.mjs';

/**
 * @param {string} root the folder of a built package
 * @returns {Promise<{ exports: string[], required: string[], options: string[] }>} a line for each export, each member of a class or interface,
 *   and each key of a table; a line for each type with the fields that an object of it must have; and the fields behind options
 */
export async function exportLines(root) {
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const entries = Object.entries(exports).filter(([, { types }]) => types !== undefined);
  const files = entries.map(([, { types }]) => join(root, types));
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-surface-'));
  const modelFile = join(folder, 'model.api.json');
  const configOf = (file) => configure({ root, file, files, modelFile });
  try {
    const compilerState = CompilerState.create(configOf(files[0]));
    const lines = { exports: [], required: [], options: [] };
    for (const [path, { types, default: code }] of entries) {
      const { succeeded } = Extractor.invoke(configOf(join(root, types)), { compilerState, messageCallback });
      if (!succeeded) throw new Error(`API Extractor cannot read ${types}`);
      const [{ members }] = new ApiModel().loadPackage(modelFile).entryPoints;
      const values = await import(pathToFileURL(join(root, code)).href);
      const described = members.filter(({ isExported }) => isExported).flatMap(itemLines);
      const known = new Set(described.map(nameOf));
      const others = [...resolvedNames(compilerState.program, join(root, types)), ...keyNames(values)];
      const own = [...described, ...others.filter((each) => !known.has(each))];
      const inEntry = (each) => `${name}${path.slice(1)} ${each}`;
      lines.exports.push(...own.map(inEntry));
      lines.required.push(...requiredLines(compilerState.program, join(root, types)).map(inEntry));
      lines.options.push(...pathsBehindOptions(compilerState.program, join(root, types)).map(inEntry));
    }
    return lines;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function configure({ root, file, files, modelFile }) {
  const compilerOptions = { strict: true, skipLibCheck: true, module: 'nodenext', types: ['node'] };
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(root, 'package.json'),
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: file,
      compiler: { overrideTsconfig: { compilerOptions, files } },
      // An exported interface may inherit members from one that is not exported.
      docModel: { enabled: true, apiJsonFilePath: modelFile, includeForgottenExports: true },
      tsdocMetadata: { enabled: false },
      messages: { compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } } },
    },
  });
}

function messageCallback(message) {
  message.handled = message.logLevel !== 'error';
}

/**
 * Asks the compiler for the exports and the fields of their types. API Extractor shows neither the second name of a
 * declaration nor the fields of a derived type, such as `Pick<Step, 'shard'>`.
 */
function resolvedNames(program, file) {
  const checker = program.getTypeChecker();
  return checker
    .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
    .flatMap((symbol) => {
      const fields = checker
        .getDeclaredTypeOfSymbol(symbol)
        .getProperties()
        .filter((field) => isOurs(program, field));
      return [symbol.name, ...fields.map(({ name }) => `${symbol.name}.${name}`)];
    });
}

function itemLines(item) {
  const hasMembers = ApiItemContainerMixin.isBaseClassOf(item);
  const members = hasMembers ? item.findMembersWithInheritance().items : [];
  return [
    line(item.displayName, declaration(item)),
    ...members.map((member) => line(`${item.displayName}.${member.displayName}`, declaration(member))),
  ];
}

/** Returns the declaration in one line, without comments and without the paths of files. */
function declaration({ excerpt }) {
  return excerpt.text
    .replaceAll(/\/\*[^]*?\*\/|import\("[^"]*"\)\.|\b(?:export|declare) /g, '')
    .replaceAll(/\s+/g, ' ')
    .replace(/[; ]+$/, '')
    .trim();
}

/** Each key of a table, such as `ERRORS`, is a name of its own. */
function keyNames(values) {
  return Object.entries(values)
    .filter(([, value]) => value?.constructor === Object)
    .flatMap(([name, table]) => Object.keys(table).map((key) => `${name}.${key}`));
}
