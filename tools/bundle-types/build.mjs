// `node build.mjs FOLDER ENTRY.d.ts …`: writes self-contained declarations of the entries, with only the types that they use.
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import ts from 'typescript';

const [dir, ...input] = process.argv.slice(2);
const compilerOptions = {
  module: ts.ModuleKind.Preserve,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  preserveSymlinks: false,
};
const bundle = await rollup({
  input,
  external: /^node:/,
  treeshake: { moduleSideEffects: false },
  plugins: [dts({ respectExternal: true, compilerOptions })],
  onwarn({ code, message }) {
    if (code === 'UNRESOLVED_IMPORT') throw new Error(message);
  },
});
await bundle.write({ dir, chunkFileNames: 'shared.d.ts' });
