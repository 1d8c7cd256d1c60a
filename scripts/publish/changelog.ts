/** Returns the text below a heading of the changelog, such as `Unreleased` or `0.8.0`. It is empty if there is no such heading. */
export function entriesOf(changelog: string, title: string): string {
  const section = changelog.split(/^## /m).find((each) => each.split(/\s/, 1)[0] === title) ?? '';
  return section.slice(section.indexOf('\n') + 1).trim();
}

/** Returns the notes of a release. They are shown outside the repository, so their links lead to its files at the release's tag. */
export function notesOf(changelog: string, version: string, repositoryUrl: string): string {
  return entriesOf(changelog, version).replaceAll(
    /\]\((?![a-z]+:|#)/g,
    `](${repositoryUrl}/blob/v${version}/`,
  );
}
