import { noticesFile, noticesOf } from '../../scripts/lib/notices.mjs';

/** A plugin for Rsbuild that emits the licences of the libraries that the site sends to browsers. */
export const notices = {
  name: 'themis-notices',
  setup(api) {
    api.processAssets({ stage: 'additional', targets: ['web'] }, ({ compilation, sources }) => {
      const paths = [...compilation.modules].flatMap(({ resource }) => resource ?? []);
      compilation.emitAsset(noticesFile, new sources.RawSource(noticesOf(paths)));
    });
  },
};
