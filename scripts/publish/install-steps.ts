// The install steps of the manual. They name no package of a registry until a release has published it.
import type { Repository } from './repository.ts';

export const INSTALL_PAGE = 'docs/install.md';
export const INSTALL_STEPS = /(?<=<!-- install steps -->\n)[^]*(?=<!-- end of install steps -->)/;

export function publishedSteps({ image, charts }: Repository): string {
  return `
## Install the command

\`\`\`sh
npm install --global evenkeel
\`\`\`

## Use the image and the chart

Each release has the image \`${image}:VERSION\` for linux/amd64 and linux/arm64, and the Helm chart \`oci://${charts}/evenkeel\`, which uses that image.
[Run on Kubernetes](guides/kubernetes.md) has the steps.

## Add evenkeel to a project

\`\`\`sh
npm install @evenkeel/client
npm install --save-dev evenkeel
\`\`\`

`;
}
