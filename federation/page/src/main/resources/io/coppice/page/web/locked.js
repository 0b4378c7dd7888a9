// A token at the end of a link to a view lies behind the #, which browsers do not send. This moves it before the #.

function enter() {
  const [, view, token] = location.hash.match(/^(.*?)[?&]token=(.+)$/) ?? [];
  if (token) location.replace(`${location.origin}${location.pathname}?token=${token}${view}`);
}

addEventListener('hashchange', enter);
enter();
