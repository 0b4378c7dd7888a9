/** Errors, figures and hints for people. It knows nothing about runs. */
package io.coppice.run.user;
