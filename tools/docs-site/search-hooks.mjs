// Runs in the browser. Rspress finds several words only as a phrase, so this adds the pages that have them in any order.
import { searchIndexHash } from '@rspress/core/runtime';

const pagesMax = 10;

/** Reads the index that Rspress has already downloaded. */
async function readPages() {
  const [[group, hash]] = Object.entries(searchIndexHash);
  const language = group.split('###')[1];
  const response = await fetch(
    `/docs/static/search_index${language && `.${language}`}.${hash}.json`,
  );
  return await response.json();
}

function sectionsOf({ content, toc, title, routePath }) {
  const headings = [{ text: '', charIndex: 0 }, ...toc.filter(({ charIndex }) => charIndex >= 0)];
  return headings.map(({ text, id, charIndex }, at) => ({
    title,
    heading: text,
    link: id === undefined ? routePath : `${routePath}#${id}`,
    text: content.slice(charIndex, headings[at + 1]?.charIndex),
  }));
}

/** A word counts most in the title or the heading, and a little for each of its first uses in the text. */
function scoreOf({ title, heading, text }, patterns) {
  const scores = patterns.map(
    (pattern) =>
      (title.match(pattern) ? 6 : 0) +
      (heading.match(pattern) ? 5 : 0) +
      Math.min(3, text.match(pattern)?.length ?? 0),
  );
  return scores.reduce((sum, score) => sum + score) * (scores.includes(0) ? 0.1 : 1);
}

export async function afterSearch(query, [matches]) {
  const words = query.match(/[\p{L}\p{N}_]+/gu) ?? [];
  if (words.length < 2) return;
  // Without its ending, `changes` also finds `changing`.
  const patterns = words.map(
    (word) => new RegExp(`\\b${word.replace(/(?<=.{4})(es?|s|ed|ing)$/i, '')}`, 'gi'),
  );
  const found = (await readPages())
    .filter(({ title, content }) =>
      patterns.every((pattern) => `${title} ${content}`.match(pattern)),
    )
    .map((page) =>
      sectionsOf(page)
        .map((section) => ({ ...section, score: scoreOf(section, patterns) }))
        .reduce((best, section) => (section.score > best.score ? section : best)),
    )
    .toSorted((a, b) => b.score - a.score)
    .slice(0, pagesMax)
    .filter(({ link }) => matches.result.every((match) => match.link !== link));
  matches.result.push(
    ...found.map(({ title, heading, link }) => ({
      type: heading === '' ? 'title' : 'header',
      title,
      header: heading === '' ? title : `${title} > ${heading}`,
      link,
      query,
      highlightInfoList: [],
    })),
  );
}
