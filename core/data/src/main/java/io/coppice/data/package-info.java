/**
 * Data sets, and how a run turns them into inputs. This package knows which samples belong to one
 * person, but no file format.
 *
 * <p>A <em>run</em> is one federated training, and its public <em>definition</em> holds its
 * settings. The data's <em>owner</em> does not trust the <em>operator</em> who writes that
 * definition.
 */
package io.coppice.data;
