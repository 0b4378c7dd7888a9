// The site is made of the repository's Markdown files. They are written for GitHub, and keep their
// paths and anchors.
import path from 'node:path/posix'
import { fileURLToPath } from 'node:url'
import { slug } from 'github-slugger'
import { defineConfig } from 'vitepress'

const navigation = {
  'Start here': {
    'What Coppice is': 'README.md',
    '1. The demo': 'docs/demo.md',
    '2. Your own data': 'docs/data.md',
    '3. Train with others': 'docs/coalitions.md',
    'Your PyTorch script': 'docs/pytorch.md',
    'Make predictions': 'docs/predict.md',
    Pruning: 'docs/policies.md',
    'Size, back up and upgrade': 'docs/operations.md',
    Troubleshooting: 'docs/troubleshooting.md',
    'All guides': 'docs/README.md',
  },
  'Guides: train': {
    'Improve a model': 'docs/improve.md',
    'Your ONNX network': 'docs/models.md',
    'Sensor series': 'docs/sensors.md',
    'Photos and a camera': 'docs/camera.md',
    'Slow links': 'docs/thin-links.md',
    'Retrain for years': 'docs/retraining.md',
  },
  'Guides: use a model': {
    'Export to ONNX or C': 'docs/model-files.md',
    'Use it from Java': 'docs/java.md',
    'Audit a run': 'docs/audit.md',
  },
  'Guides: operate': {
    'Start and watch runs': 'docs/runs.md',
    Docker: 'docs/docker.md',
    Kubernetes: 'docs/kubernetes.md',
    'Your own Kafka': 'docs/kafka.md',
    'Devices in the field': 'docs/field.md',
    'Open runs': 'docs/open-runs.md',
  },
  Concepts: {
    'How Coppice works': 'docs/how-it-works.md',
    Privacy: 'docs/privacy.md',
    'Data protection': 'docs/data-protection.md',
    Architecture: 'docs/architecture.md',
  },
  Evidence: {
    'Does joining pay?': 'docs/results.md',
    'Pruning experiments': 'docs/research.md',
    Performance: 'docs/performance.md',
    'Limits and alternatives': 'docs/limits.md',
  },
  Reference: {
    Settings: 'docs/settings.md',
    'data.yaml': 'docs/data-yaml.md',
    'Consent rules': 'docs/consent.md',
    'Model cards and metadata': 'docs/model-metadata.md',
    'Metrics and alerts': 'docs/metrics.md',
    'The log format': 'docs/log-format.md',
    'The protocol of private runs': 'docs/privacy-protocol.md',
  },
  Contribute: {
    'Build and test': 'CONTRIBUTING.md',
    'Write an algorithm or policy': 'docs/algorithms.md',
    'Report a security hole': 'SECURITY.md',
    Changes: 'CHANGELOG.md',
  },
}

// The workflow knows the addresses. Without them, links to source files point into this clone.
const base = `${process.env.SITE_PATH ?? ''}/`
const sources = process.env.SITE_SOURCES ?? new URL('../..', import.meta.url).href

const isPage = (file) => /^(docs\/)?[^/]+\.md(#|$)/.test(file)
const route = (file) => `/${file.replace(/^README\.md/, '').replace('.md', '.html')}`

/** Where a link of a page leads: to another page, or to a file of the repository. */
function target(link, page, root) {
  if (/^(\w+:|#)/.test(link)) return link
  const file = path.join(path.dirname(page), link)
  return isPage(file) ? path.join(root, route(file)) : sources + file
}

function readAsGitHubDoes(markdown) {
  // Otherwise <source> would end the paragraph in the middle of a <picture>.
  markdown.core.ruler.before('block', 'pictures', (state) => {
    state.src = state.src.replace(/<picture>.*?<\/picture>/gs, (html) => html.replaceAll('\n', ' '))
  })
  markdown.core.ruler.push('github', ({ tokens, env }) => {
    for (const token of tokens.flatMap((block) => block.children ?? block)) {
      if (token.type === 'link_open') {
        token.attrSet('href', target(token.attrGet('href'), env.relativePath, '/'))
      } else if (token.type === 'code_inline') {
        token.attrSet('v-pre', '') // otherwise Vue evaluates {{ ... }}
      } else if (token.type.startsWith('html_')) {
        token.content = token.content
          .replace(/(?<= href=")[^"]+/g, (link) => target(link, env.relativePath, base))
          .replace(/ (src|srcset)="(?!\w+:)/g, '$&./')
      }
    }
  })
}

const sidebar = Object.entries(navigation).map(([group, pages], index) => ({
  text: group,
  collapsed: index > 0,
  items: Object.entries(pages).map(([text, file]) => ({ text, link: route(file) })),
}))

// Commands and tables need about the width that GitHub gives them.
const wide = `
  html:root { --vp-code-font-size: 0.82em; --vp-layout-max-width: 1600px }
  #app .VPDoc .content-container { max-width: none }
  @media (max-width: 1535px) { #app .VPDoc .aside { display: none } }`

export default defineConfig({
  title: 'Coppice',
  description: 'Federated learning that anybody can verify',
  base,
  srcDir: '..',
  srcExclude: ['!(docs)/**/*', 'docs/*/**/*'],
  outDir: '../target/site',
  rewrites: { 'README.md': 'index.md' },
  ignoreDeadLinks: true, // LinksTest finds them, and dead anchors too
  appearance: 'force-auto', // <picture> follows the system's colours, and would ignore a switch
  markdown: { anchor: { slugify: slug }, attrs: { disable: true }, config: readAsGitHubDoes },
  head: [['style', {}, wide]],
  themeConfig: {
    sidebar,
    nav: [{ text: 'Source code', link: sources }],
    outline: [2, 3],
    docFooter: { prev: false, next: false },
    search: {
      provider: 'local',
      options: { detailedView: true, miniSearch: { searchOptions: { fuzzy: false } } },
    },
  },
  // The pages are outside this directory, so they would not find its packages.
  vite: { resolve: { alias: { vue: fileURLToPath(new URL('node_modules/vue', import.meta.url)) } } },
})
