// An `import` of `node:fs` would load its streams and promises too.
const { existsSync, readFileSync } = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const paths = process.getBuiltinModule('node:path');
const { Script } = process.getBuiltinModule('node:vm');

/**
 * Loads a CommonJS file of a bundle, and the files beside it that it requires. Unlike `require` in Node 20, this uses the
 * bytecode that the build has left beside each file. Without it, or if V8 refuses it, the file is compiled as usual.
 *
 * @param path an absolute path
 * @returns the file's exports
 */
export function loadBundle(path: string): unknown {
  const directory = paths.dirname(path);
  const requirePackage = createRequire(path);
  const loaded = new Map<string, { exports: unknown }>();
  const load = (file: string): unknown => {
    let module = loaded.get(file);
    if (module === undefined) {
      loaded.set(file, (module = { exports: {} }));
      const bytecode = existsSync(bytecodePath(file)) ? readFileSync(bytecodePath(file)) : undefined;
      const run = compile(file, bytecode).runInThisContext() as (...scope: unknown[]) => void;
      run.call(module.exports, module.exports, require, module, file, directory);
    }
    return module.exports;
  };
  const require = Object.assign(
    (id: string): unknown => (id.startsWith('./') ? load(paths.join(directory, id)) : requirePackage(id)),
    { resolve: requirePackage.resolve },
  );
  return load(path);
}

/** Compiles a CommonJS file to a function of its five variables. */
export function compile(file: string, bytecode?: Uint8Array): InstanceType<typeof Script> {
  const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(file, 'utf8')}\n})`;
  return new Script(source, { filename: file, ...(bytecode && { cachedData: bytecode }) });
}

/** Where the bytecode of a file is. V8 checks its own flags, but neither Node's patches to it nor the machine. */
export function bytecodePath(file: string): string {
  return `${file}.${process.version}-${process.platform}-${process.arch}.bytecode`;
}
