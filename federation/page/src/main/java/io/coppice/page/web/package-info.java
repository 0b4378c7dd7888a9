/** The HTTP endpoints of the page. They check access, stream changes and start audits. */
package io.coppice.page.web;
