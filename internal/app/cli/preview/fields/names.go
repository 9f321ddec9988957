package fields

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/mask"
)

func set(words string) map[string]bool {
	return xslices.SetOf(strings.Fields(words))
}

var (
	// personalWords match one word of a name, or several that follow each other.
	personalWords = set(`mail tel mobile cell fax msisdn contact login nick alias handle initials signature fname lname
		addr city town zip postal housenumber lat lon lng geo gps location coordinates ip ipv mac imei imsi useragent cookie
		dob born age gender sex race ethnicity religion nationality citizenship marital pregnant disability diagnosis medication allergy
		ssn sin nino tin socialsecurity license licence plate vin insurance iban pan card cc cvv cvc accountnumber accountno bankaccount
		taxnumber vatnumber idnumber salary income wage pin pwd passwd secret token apikey authorization credential photo avatar
		hiv bmi blood disease illness symptom therapy prescription pregnancy sexual ethnic religious political affiliation criminal conviction
		fico bonus payroll creditscore creditlimit hourlyrate payrate dayrate netpay grosspay basepay annualpay networth accountbalance
		trackingnumber trackingno trackingcode routingnumber sortcode policynumber membernumber fingerprint biometric dni cpf aadhaar nhs
		otp verificationcode resetcode accesscode authcode securitycode activationcode accesskey privatekey`)
	// personalParts also match inside a word, as in HOMEPHONE.
	personalParts = regexp.MustCompile(`email|phone|address|street|zipcode|postcode|postalcode|birth|passport|password|latitude|longitude|` +
		`creditcard|cardn|cardholder|(first|last|full|given|family|middle|maiden|sur|fore|nick|user|display|customer|contact)name`)
	// personalIDs match the end of a name, and win over qualifiers.
	personalIDs = regexp.MustCompile(`(tax|vat|national|passport|government|citizen|device|session|advertising|mail|login|anonymous|visitor|distinct|browser|tracking|personal|social|medicare|voter|resident|caller|auth|principal)id$|^device$|maritalstatus$|bloodtype$|bornat$`)
	// qualifiers end a name that is about a personal field, such as address_id or email_verified.
	qualifiers = set(`id uuid type kind status count verified confirmed enabled format version at in optin consent`)
	// entities are the personal words that also name a table or a channel, so that a qualifier makes them harmless.
	entities = set(`address addr email mail phone mobile contact login card location city town photo avatar token password signature`)
	// things have names that are not a person's.
	things = set(`product item event table column schema db database topic service app application class type field queue category
		brand plan connector metric method country currency os library lib sdk browser host server cluster node file package module
		framework runtime platform campaign job task step stage queue rule tag feature project repo repository branch version model collection index
		pk key span scope operation action function region warehouse store carrier channel page screen course game tier status state role`)
	// codeNames end the names of text that has many values and is no person's.
	codeNames = set(`id uuid guid key payload code sku no number ref reference type kind status state version country currency category traceparent`)
	// choices end the names of fields that have one of a few values.
	choices = set(`status state type kind category method event stage tier plan priority mode channel level phase brand color colour size currency
		country region carrier department warehouse platform action`)
	// codeLists and traits end the names of fields that typed readers usually hold in an enum, as do choices. A trait describes a person.
	codeLists = set(`use usage system language locale timezone zone role unit group class band bracket relationship network scheme`)
	traits    = set(`gender sex race ethnicity religion nationality citizenship marital disability blood orientation salutation`)
	// identifying words are in the names of fields whose every value may single out a person or be a secret, however often it repeats.
	identifying = set(`name login username nick nickname surname alias handle initial given family street line password pwd passwd secret token key
		credential signature authorization cookie pin otp id uuid number no num nr ref reference fk plate vin iban passport zip postal postcode zipcode`)
	// roles name a person if their value is text.
	roles = set(`user customer owner author sender recipient buyer seller employee patient person member manager assignee holder by
		account viewer reader follower friend voter participant attendee reviewer actor operator agent player client partner guest driver creator
		approver requester reporter caller first last display`)
	freeText     = set(`note comment description message msg text body content remark bio summary subject title reason query sql memo feedback details`)
	personalTags = set(`pii phi pci gdpr personal private sensitive confidential restricted secret`)
)

// words splits a name of any case style into words in lower case. Digits are left out.
func words(name string) []string {
	var b strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		if i > 0 && unicode.IsUpper(r) && (unicode.IsLower(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1])) {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	all := strings.FieldsFunc(b.String(), func(r rune) bool { return !unicode.IsLetter(r) })
	if last := len(all) - 1; last >= 0 {
		if stem, ok := strings.CutSuffix(all[last], "id"); ok && len(stem) > 3 && familiarWords()[stem] { // as in userid
			all = append(all[:last], stem, "id")
		}
	}
	return all
}

// has reports whether a set has a word or its singular.
func has(set map[string]bool, word string) bool {
	return set[word] || set[strings.TrimSuffix(word, "s")] || strings.HasSuffix(word, "ses") && set[strings.TrimSuffix(word, "es")] ||
		strings.HasSuffix(word, "ies") && set[strings.TrimSuffix(word, "ies")+"y"]
}

func endsIn(set map[string]bool, name string) bool {
	w := words(name)
	return len(w) > 0 && has(set, w[len(w)-1])
}

// personalName reports whether a name suggests personal data. outer is the name of the enclosing field.
func personalName(outer, name string) bool {
	w := words(name)
	if personalIDs.MatchString(strings.Join(w, "")) {
		return true
	}
	if endsIn(qualifiers, name) { // it is still personal if it qualifies an attribute, as in driver_license_id
		w = slices.DeleteFunc(w[:len(w)-1], func(word string) bool { return has(entities, word) || word == "name" })
	}
	for i, word := range w {
		if has(personalWords, word) || i > 0 && has(personalWords, w[i-1]+word) || (word == "name" || word == "names") && !endsIn(things, outer) {
			return true
		}
		outer = word
	}
	return personalParts.MatchString(strings.Join(w, ""))
}

// personalPath reports whether the name of a field, or of one that encloses it, suggests personal data.
func personalPath(path string) bool {
	personal, outer := false, ""
	for _, name := range names(path) {
		personal, outer = personalName(outer, name) || personal && !endsIn(qualifiers, name), name
	}
	return personal
}

func personalTag(tag string) bool {
	w := words(tag)
	if len(w) == 0 || w[0] == "non" || w[0] == "not" || w[0] == "no" {
		return false
	}
	return slices.ContainsFunc(w, func(word string) bool { return personalTags[word] }) || personalName("", tag)
}

var (
	idLike     = regexp.MustCompile(`^[\d\pP\pS ]*\d[\d\pP\pS ]*$|\d{4}|\pL[-:#]\d+$|^\pL\d{3}$|(\d+\pL+){3}|.@.|://`)
	personLike = regexp.MustCompile(`^\p{Lu}\p{Ll}+,?( \p{Lu}[\pL.'-]*)+$`)
)

// dataName reports whether a name that no schema declares looks like data, such as an id or an email address.
func dataName(name string) bool {
	return len(name) > maxCode || idLike.MatchString(name) || personalValue(name) != "" || personLike.MatchString(name) && !personalName("", name) && !familiar(name)
}

// DeclaredData is dataName for a name in a schema, which may have been inferred from data.
func DeclaredData(name string) bool {
	return !mask.IsIdentifier(name) && (dataName(name) || dottedName(name))
}

// dottedName reports whether a name is like ada.lovelace, and unlike http.method or address.city.
func dottedName(name string) bool {
	first, _, dotted := strings.Cut(name, ".")
	return dotted && !familiar(first) && !personalName("", first)
}
