/** Tries to do without all items, then halves, quarters and so on. Later items go first, because they depend on earlier ones. */
export async function removeItems<Item>(
  items: readonly Item[],
  suffices: (rest: readonly Item[]) => Promise<boolean>,
): Promise<void> {
  let kept = items;
  for (let size = kept.length; size >= 1; size >>= 1)
    for (let end = kept.length; end > 0; end -= size) {
      const rest = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      if (await suffices(rest)) kept = rest;
    }
}
