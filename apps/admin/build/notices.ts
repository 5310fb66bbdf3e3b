import type { Plugin } from 'vite';
import { noticesFile, noticesOf } from '../../../scripts/lib/notices.mjs';

/** Emits the licences of the bundled libraries. */
export function notices(): Plugin {
  return {
    name: 'themis-notices',
    apply: 'build',
    generateBundle(_, bundle) {
      const modules = Object.values(bundle).flatMap((file) =>
        file.type === 'chunk' ? file.moduleIds : [],
      );
      this.emitFile({ type: 'asset', fileName: noticesFile, source: noticesOf(modules) });
    },
  };
}
