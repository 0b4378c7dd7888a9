/** The web server that shows runs live. It only reads the log. */
package io.coppice.page;
