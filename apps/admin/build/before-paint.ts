import type { Plugin } from 'vite';

/** Adds a small blocking script, because module scripts run only after the first paint. */
export function beforePaint(): Plugin {
  return {
    name: 'themis-before-paint',
    transformIndexHtml: () => [
      { tag: 'script', attrs: { src: '/ui/before-paint.js' }, injectTo: 'head-prepend' },
    ],
  };
}
