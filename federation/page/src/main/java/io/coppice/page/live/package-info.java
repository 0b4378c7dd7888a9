/**
 * The state that the page shows. It reads the log once for all browsers, and knows what has
 * changed.
 */
package io.coppice.page.live;
