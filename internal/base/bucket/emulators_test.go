package bucket

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

func TestFakeGCS_Contract(t *testing.T) {
	kafkatest.Long(t)
	addr := storetest.StartFakeGCS(t, "backups")
	b := open(t, googleURL("http://"+addr))
	testContract(t, b)
	testChanges(t, b)
	t.Setenv("STORAGE_EMULATOR_HOST", addr)
	wantRead(t, open(t, "gs://backups"), "kafka/log/1", 0, 9, "abcdef")
	if err := open(t, "gs://other").Probe(t.Context()); err == nil || !strings.Contains(err.Error(), "no such bucket") {
		t.Errorf("probe a missing bucket: %v", err)
	}
}

func TestAzurite_Contract(t *testing.T) {
	kafkatest.Long(t)
	addr, key := storetest.StartAzurite(t, "vault")
	place := azureURL("http://" + addr)
	t.Setenv("AZURE_STORAGE_KEY", key)
	b := open(t, place)
	wantFailure(t, b, "no such container")
	client := b.backend.(*azureStore).client
	_, err := client.Create(t.Context(), nil)
	must(t, err)
	testContract(t, b)

	t.Setenv("AZURE_STORAGE_KEY", base64.StdEncoding.EncodeToString([]byte("other")))
	wantFailure(t, open(t, place), "access denied")

	signed, err := client.GetSASURL(sas.ContainerPermissions{Read: true, Write: true, Delete: true, List: true}, time.Now().Add(time.Hour), nil)
	must(t, err)
	_, token, _ := strings.Cut(signed, "?")
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", token)
	t.Setenv("AZURE_STORAGE_KEY", "")
	testChanges(t, open(t, place))

	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "AccountName=vault;AccountKey="+key+";BlobEndpoint=http://"+addr+"/vault")
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", "")
	wantRead(t, open(t, "azblob://backups"), "kafka/log/1", 0, 9, "abcdef")
}
