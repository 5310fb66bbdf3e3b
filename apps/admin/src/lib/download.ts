/** Makes the browser download a file. */
export function download(file: Blob, name: string): void {
  const url = URL.createObjectURL(file);
  downloadFrom(url, name);
  // The object URL must stay valid until the download has started.
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/** Downloads a URL. The browser streams the response to disk, so its size does not matter. */
export function downloadFrom(url: string, name: string): void {
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
}
