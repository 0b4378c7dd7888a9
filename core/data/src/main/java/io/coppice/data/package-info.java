/**
 * Data sets, and how a run turns them into inputs. This package knows which samples belong to one
 * person, but no file format.
 *
 * <p>A <em>run</em> is one federated training, and its public <em>definition</em> holds its
 * settings. The data's <em>owner</em> does not trust the <em>operator</em> who writes that
 * definition. An <em>agent</em> is the training client at one site, and a <em>partner</em> is an
 * organisation that takes part.
 */
package io.coppice.data;
