<?php
// Uses a node through Shlink's own SDK. It fails at the first wrong result.

declare(strict_types=1);

use GuzzleHttp\Client;
use GuzzleHttp\Psr7\HttpFactory;
use Shlinkio\Shlink\SDK\Builder\ShlinkClientBuilder;
use Shlinkio\Shlink\SDK\Config\ShlinkConfig;
use Shlinkio\Shlink\SDK\Domains\Model\DomainRedirectsConfig;
use Shlinkio\Shlink\SDK\Exception\InvalidDataException;
use Shlinkio\Shlink\SDK\Http\Exception\HttpException;
use Shlinkio\Shlink\SDK\RedirectRules\Model\SetRedirectRules;
use Shlinkio\Shlink\SDK\ShortUrls\Exception\NonUniqueSlugException;
use Shlinkio\Shlink\SDK\ShortUrls\Exception\ShortUrlNotFoundException;
use Shlinkio\Shlink\SDK\ShortUrls\Model\ShortUrlCreation;
use Shlinkio\Shlink\SDK\ShortUrls\Model\ShortUrlEdition;
use Shlinkio\Shlink\SDK\ShortUrls\Model\ShortUrlIdentifier;
use Shlinkio\Shlink\SDK\ShortUrls\Model\ShortUrlListOrderField;
use Shlinkio\Shlink\SDK\ShortUrls\Model\ShortUrlsFilter;
use Shlinkio\Shlink\SDK\Tags\Model\TagRenaming;
use Shlinkio\Shlink\SDK\Tags\Model\TagsFilter;
use Shlinkio\Shlink\SDK\Tags\Model\TagsListOrderField;
use Shlinkio\Shlink\SDK\Visits\Model\VisitsFilter;

require 'vendor/autoload.php';

function same(mixed $want, mixed $got): void
{
    if ($want !== $got) {
        throw new RuntimeException('want ' . var_export($want, true) . ', got ' . var_export($got, true));
    }
}

function fails(string $class, callable $call): Throwable
{
    try {
        $call();
    } catch (Throwable $e) {
        same($class, $e::class);
        return $e;
    }
    throw new RuntimeException("want a $class");
}

$http = new HttpFactory();
$builder = new ShlinkClientBuilder(new Client(['http_errors' => false]), $http, $http);
$config = ShlinkConfig::fromBaseUrlAndApiKey(getenv('KGS_URL') . '/', getenv('KGS_TOKEN'));
$urls = $builder->buildShortUrlsClient($config);
$tags = $builder->buildTagsClient($config);
$visits = $builder->buildVisitsClient($config);
$domains = $builder->buildDomainsClient($config);
$rules = $builder->buildRedirectRulesClient($config);

// An empty service.
same([], iterator_to_array($urls->listShortUrls()));
same([], $tags->listTags());
same([], iterator_to_array($tags->listTagsWithStats()));

// One short URL.
$since = new DateTimeImmutable('2020-01-01T00:00:00+02:00');
$made = $urls->createShortUrl(
    ShortUrlCreation::forLongUrl('https://example.org/a?b=1#c')->withCustomSlug('my-slug')->withTitle('A title')->withTags('news', 'two words')
        ->validSince($since)->validUntil(new DateTimeImmutable('2100-01-01'))->withMaxVisits(2)->crawlable()->withoutQueryForwardingOnRedirect(),
);
same(['my-slug', 'https://example.org/a?b=1#c', 'A title', ['news', 'two-words'], 2, false, null],
    [$made->shortCode, $made->longUrl, $made->title, $made->tags, $made->meta->maxVisits, $made->forwardQuery, $made->domain]);
same($since->getTimestamp(), $made->meta->validSince->getTimestamp());
same(true, abs(time() - $made->dateCreated->getTimestamp()) < 60);
$found = $urls->getShortUrl(ShortUrlIdentifier::fromShortUrl($made));
same(getenv('KGS_URL') . '/my-slug', $found->shortUrl);
same(0, $found->visitsSummary->total);
$edited = $urls->editShortUrl(ShortUrlIdentifier::fromShortUrl($made), ShortUrlEdition::create()->withLongUrl('https://example.org/new')
    ->removingTitle()->removingValidSince()->removingValidUntil()->removingMaxVisits()->withoutTags()->notCrawlable());
same(['https://example.org/new', null, [], null, null, null],
    [$edited->longUrl, $edited->title, $edited->tags, $edited->meta->validSince, $edited->meta->validUntil, $edited->meta->maxVisits]);
same('https://example.org/new', $urls->editShortUrl(ShortUrlIdentifier::fromShortUrl($made), ShortUrlEdition::create())->longUrl);
$creation = ShortUrlCreation::forLongUrl('https://example.org/')->withShortCodeLength(8);
same($urls->createShortUrl($creation)->shortCode, $urls->createShortUrl($creation->returnExistingMatchingShortUrl())->shortCode);

// Lists of several pages.
for ($i = 0; $i < 45; $i++) {
    $urls->createShortUrl(ShortUrlCreation::forLongUrl("https://example.org/list/$i")->withTags('list', $i % 3 ? 'some' : 'third'));
}
$list = fn (ShortUrlsFilter $filter): int => count(iterator_to_array($urls->listShortUrlsWithFilter($filter)));
same(47, count($urls->listShortUrls()));
same(47, count(iterator_to_array($urls->listShortUrls())));
$filter = ShortUrlsFilter::create();
same(15, $list($filter->containingAllTags('list', 'third')->since(new DateTimeImmutable('-1 hour'))->until(new DateTimeImmutable('+1 hour'))));
same(45, $list($filter->containingSomeTags('some', 'third')->excludingMaxVisitsReached()->excludingPastValidUntil()));
same(1, $list($filter->searchingBy('/list/44')));
same(0, $list($filter->searchingBy('nothing')));
foreach (ShortUrlListOrderField::cases() as $field) {
    same(47, $list($filter->orderingDescBy($field)));
}
same(['list', 'some', 'third'], $tags->listTags());
same(['third', 'some', 'list'], $tags->listTagsWithFilter(TagsFilter::create()->orderingDescBy(TagsListOrderField::TAG)));
foreach (TagsListOrderField::cases() as $field) {
    same(3, count(iterator_to_array($tags->listTagsWithStatsWithFilter(TagsFilter::create()->orderingDescBy($field)))));
}
$stats = iterator_to_array($tags->listTagsWithStatsWithFilter(TagsFilter::create()->orderingAscBy(TagsListOrderField::SHORT_URLS_COUNT)), false);
same(['third', 15], [$stats[0]->tag, $stats[0]->shortUrlsCount]);
same(0, $visits->getVisitsOverview()->nonOrphanVisits->total);
same(0, $visits->deleteShortUrlVisits(ShortUrlIdentifier::fromShortUrl($made))->deletedVisits);
same(403, fails(HttpException::class, fn () => $visits->deleteOrphanVisits())->status);
same([true], array_map(fn ($domain) => $domain->isDefault, iterator_to_array($domains->listDomains())));
same(403, fails(HttpException::class, fn () => $domains->configureDomainRedirects(DomainRedirectsConfig::forDomain('DEFAULT')->removingBaseUrlRedirect()))->status);
same(0, count($rules->setShortUrlRedirectRules(ShortUrlIdentifier::fromShortUrl($made), SetRedirectRules::fromScratch())));
same(0, count($rules->getShortUrlRedirectRules(ShortUrlIdentifier::fromShortUrl($made))));
foreach ($urls->listShortUrlsWithFilter($filter->containingSomeTags('list')) as $url) { // the list becomes shorter
    $urls->deleteShortUrl(ShortUrlIdentifier::fromShortUrl($url));
}
same(true, $list($filter->containingSomeTags('list')) < 45);

// Refusals have the SDK's own exceptions where it has one, otherwise a message.
same('my-slug', fails(NonUniqueSlugException::class, fn () => $urls->createShortUrl($creation->withCustomSlug('my-slug')))->customSlug);
same(['longUrl'], fails(InvalidDataException::class, fn () => $urls->createShortUrl(ShortUrlCreation::forLongUrl('nothing')))->invalidElements);
$nope = ShortUrlIdentifier::fromShortCode('nope');
foreach ([
    fn () => $urls->getShortUrl($nope), fn () => $urls->deleteShortUrl($nope), fn () => $urls->editShortUrl($nope, ShortUrlEdition::create()),
    fn () => $rules->getShortUrlRedirectRules($nope),
] as $call) {
    same('nope', fails(ShortUrlNotFoundException::class, $call)->identifier->shortCode);
}
foreach ([
    fn () => $visits->listShortUrlVisitsWithFilter(ShortUrlIdentifier::fromShortUrl($made), VisitsFilter::create()->excludingBots()), fn () => $visits->listTagVisits('list'),
    fn () => $visits->listOrphanVisits(), fn () => $visits->listNonOrphanVisits(), fn () => $visits->listDefaultDomainVisits(),
] as $call) {
    $e = fails(HttpException::class, $call);
    same([501, true], [$e->status, $e->detail !== '']);
}
$tags->renameTag(TagRenaming::fromOldNameAndNewName('list', 'lists'));
$tags->deleteTags('some', 'third');
same(['lists'], $tags->listTags());
echo "ok\n";
